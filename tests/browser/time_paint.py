"""time_paint.py PAGE: prints the seconds from the start of navigation to the page's mark "painted", in a new browser."""

import pathlib
import sys

from browser import Browser

with Browser() as browser:
    browser.open(pathlib.Path(sys.argv[1]))
    print(browser.until("the first frame", lambda: browser.driver.execute_script(
        "return performance.getEntriesByName('painted')[0]?.startTime")) / 1000)
