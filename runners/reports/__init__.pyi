from .figures import draw_sheets as draw_sheets
from .run_page import WatchError as WatchError
from .run_page import render_report as render_report
from .run_page import watch_app as watch_app
