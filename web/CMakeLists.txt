# The style sheet that all pages share.
orrery_library(orrery_web_style SOURCES style.h)
orrery_embed_text(orrery_web_style kWebStyle style.css)
