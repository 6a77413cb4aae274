#include "server/console/pages.h"

#include <fmt/format.h>

#include <string_view>

#include "base/check.h"
#include "base/printable.h"
#include "server/console/access.h"
#include "server/console/page_files.h"

namespace jangada::server::console {
namespace {

/// The page loads and calls only this server, cannot be framed, and cannot turn a string into
/// markup or code (Trusted Types), so a record stays text even if the page has a bug.
constexpr char kPolicy[] =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
    "img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

/// Its addresses are relative, for a proxy that adds a prefix, so it is served only beside "/".
constexpr char kSignInPage[] = R"(<!doctype html>
<html lang="en">
<head>
  <meta charset="utf-8">
  <meta name="viewport" content="width=device-width, initial-scale=1">
  <meta name="referrer" content="no-referrer">
  <title>{title} · Jangada</title>
  <link rel="icon" href="icon.svg">
  <link rel="stylesheet" href="style.css">
  <script type="module" src="sign_in.js"></script>
</head>
<body>
  <header><span class="brand"><img src="icon.svg" alt="" width="26" height="26">Jangada</span></header>
  <main>
    <div class="card sign-in">
      <h1>{title}</h1>
      <p{attributes}>{message}</p>
      <a id="sign-in" class="primary" href="{sign_in}">Sign in with your identity provider</a>
      <a id="password-sign-in" href=".{password_path}">Sign in with a password</a>
    </div>
  </main>
</body>
</html>
)";

const char* ContentTypeOf(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".svg")) return "image/svg+xml";
  return "text/javascript; charset=utf-8";
}

HttpAnswer FileAnswer(std::string_view name, std::string_view text) {
  return {.content_type = ContentTypeOf(name),
          .body = std::string(text),
          .headers = {kPolicy, "Cross-Origin-Resource-Policy: same-origin"}};
}

std::string AsHtml(std::string_view text) {
  std::string html;
  for (const char c : Printable(text)) {
    const bool is_markup = std::string_view("&<>\"'").find(c) != std::string_view::npos;
    html += is_markup ? "&#" + std::to_string(static_cast<int>(c)) + ";" : std::string(1, c);
  }
  return html;
}

}  // namespace

bool IsIndex(const std::string& path) { return path.size() <= 1 || path == "/index.html"; }

HttpAnswer ServeFile(const std::string& path) {
  const std::string name = IsIndex(path) ? "index.html" : path.substr(1);
  const std::string_view text = PageFile(name);
  if (!text.empty()) return FileAnswer(name, text);
  return PlainAnswer(404,
                     "There is no " + path +
                         " here; there are /healthz, /metrics, /readyz and the console at /.\n");
}

HttpAnswer Render(const SignInPage& page) {
  const char* attributes = page.status >= 400 ? R"( id="refusal" class="error" role="alert")" : "";
  HttpAnswer answer =
      FileAnswer(".html", fmt::format(kSignInPage, fmt::arg("title", AsHtml(page.title)),
                                      fmt::arg("attributes", attributes),
                                      fmt::arg("message", AsHtml(page.message)),
                                      fmt::arg("sign_in", AsHtml(page.sign_in_url)),
                                      fmt::arg("password_path", kPasswordPath)));
  answer.status = page.status;
  return answer;
}

HttpAnswer RedirectTo(const std::string& url) {
  CHECK(url.find_first_of("\r\n") == std::string::npos);
  HttpAnswer answer = PlainAnswer(303, "");
  answer.headers.push_back("Location: " + url);
  return answer;
}

}  // namespace jangada::server::console
