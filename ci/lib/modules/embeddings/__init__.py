"""The checks of the modules in examples/, and of their pages in the manual."""
