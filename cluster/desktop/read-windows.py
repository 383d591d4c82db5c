"""For each window title on standard input, prints what a screen reader finds in that window.

The output is one line of JSON: a list of elements, or null if there is no such window.
"""

import json
import sys

import gi

gi.require_version("Atspi", "2.0")
from gi.repository import Atspi, GLib


def children(node):
    found = (node.get_child_at_index(index) for index in range(node.get_child_count()))
    return [child for child in found if child is not None]


def elements(parent):
    for node in children(parent):
        text = node.get_name()
        if text:
            box = node.get_extents(Atspi.CoordType.WINDOW)
            place = {"x": box.x, "y": box.y, "width": box.width, "height": box.height}
            yield {"role": node.get_role_name(), "text": text, **place}
        yield from elements(node)


def read(title):
    desktop = Atspi.get_desktop(0)
    desktop.clear_cache()
    for application in children(desktop):
        try:
            application.set_cache_mask(Atspi.Cache.NONE)
            for window in children(application):
                if window.get_name() == title:
                    return list(elements(window))
        except GLib.Error:
            pass  # The application has ended, or its window has changed meanwhile.
    return None


for line in sys.stdin:
    print(json.dumps(read(line.strip())), flush=True)
