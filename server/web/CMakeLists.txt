# The style sheet that all pages share.
orrery_library(orrery_web_style SOURCES style.h)
orrery_embed_text(orrery_web_style kWebStyle style.css)

# The page that stores serve at /ui.
orrery_library(orrery_web_cluster SOURCES cluster/files.h)
orrery_embed_text(orrery_web_cluster kClusterPageHtml cluster/page.html)
orrery_embed_text(orrery_web_cluster kClusterPageCss cluster/page.css)
orrery_embed_text(orrery_web_cluster kClusterPageScript cluster/page.js)
orrery_embed_text(orrery_web_cluster kClusterChartsScript cluster/charts.js)
orrery_embed_text(orrery_web_cluster kClusterRenderScript cluster/render.js)
orrery_embed_text(orrery_web_cluster kRegionMapScript cluster/region_map.js)
