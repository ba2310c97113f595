"""The part `compression`: what `value-compression` saves with real text, and what it costs."""
