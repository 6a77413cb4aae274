// The script of the sign-in page (pages.cc).

import { saveView } from "./saved_view.js";

for (const link of document.querySelectorAll("main a")) link.onclick = saveView;
