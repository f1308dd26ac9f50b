"""Plays a URL with playbin or playbin3 to its end, and seeks to each number of seconds on standard input."""
import sys

import gi

gi.require_version("Gst", "1.0")
from gi.repository import GLib, Gst

element, url = sys.argv[1:]
Gst.init(None)
player = Gst.ElementFactory.make(element)
player.props.uri = url
player.props.video_sink = Gst.ElementFactory.make("ximagesink")
player.props.audio_sink = Gst.ElementFactory.make("pulsesink")
loop = GLib.MainLoop()
failure = None


def on_error(_bus, message):
    global failure
    failure = "%s: %s" % message.parse_error()
    loop.quit()


def on_buffering(_bus, message):
    """GStreamer leaves it to the application to pause while buffers fill."""
    player.set_state(Gst.State.PLAYING if message.parse_buffering() == 100 else Gst.State.PAUSED)


def on_line(*_):
    player.seek_simple(Gst.Format.TIME, Gst.SeekFlags.FLUSH, int(sys.stdin.readline()) * Gst.SECOND)
    return True


bus = player.get_bus()
bus.add_signal_watch()
bus.connect("message::eos", lambda *_: loop.quit())
bus.connect("message::error", on_error)
bus.connect("message::buffering", on_buffering)
GLib.io_add_watch(sys.stdin.fileno(), GLib.PRIORITY_DEFAULT, GLib.IO_IN, on_line)
player.set_state(Gst.State.PLAYING)
loop.run()
player.set_state(Gst.State.NULL)
sys.exit(failure)
