"""time_paint.py PAGE [--static]: prints the seconds from the start of navigation to the page's mark "painted", in a new browser.

A page without scripts sets no mark. With --static the time ends when it is both loaded and painted.
"""

import pathlib
import sys

from browser import Browser

MARKED = "return performance.getEntriesByName('painted')[0]?.startTime"
STATIC = """const paint = performance.getEntriesByName('first-contentful-paint')[0];
const loaded = performance.getEntriesByType('navigation')[0].loadEventEnd;
return paint && loaded && Math.max(paint.startTime, loaded)"""

with Browser() as browser:
    browser.open(pathlib.Path(sys.argv[1]))
    script = STATIC if "--static" in sys.argv[2:] else MARKED
    print(browser.until("the first frame", lambda: browser.driver.execute_script(script)) / 1000)
