from .definition.study_file import StudyError as StudyError
from .figures import draw_curves as draw_curves
from .figures import draw_figure as draw_figure
from .figures import draw_scatter as draw_scatter
