# Checks of the state inside nodes.
