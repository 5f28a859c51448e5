"""Finds the services that are worse than usual. `gauge.py` joins the three steps.

step       question                          for a route that fails since 12:03
measure/   What happened in each minute?     9 of 50 requests failed in each of the last five minutes.
compare/   Is that worse than usual?         Yes: 1 % fail usually, and five such minutes are no chance.
excuse/    Is there a harmless reason?       No: earlier weeks had no such failures at this hour.
"""
