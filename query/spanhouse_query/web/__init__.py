"""The web page, the manual, and the event stream of the page."""
