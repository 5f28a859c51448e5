"""The race against VictoriaTraces."""
