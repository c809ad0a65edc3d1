from .figures import draw_sheets as draw_sheets
from .live import WatchError as WatchError
from .live import watch_app as watch_app
from .run_page import render_report as render_report
