from .definition.study_file import StudyError as StudyError
from .figures import draw_figure as draw_figure
from .plots.curves import draw_curves as draw_curves
from .plots.dots import draw_scatter as draw_scatter
from .plots.lines import draw_lines as draw_lines
