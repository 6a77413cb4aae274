// What the console shows a browser: the files of page/, and the sign-in page. All have the same
// Content Security Policy. Pure.
#pragma once

#include <string>

#include "server/monitoring/http_server.h"

namespace jangada::server::console {

/// Whether the path names the console's page itself.
bool IsIndex(const std::string& path);
HttpAnswer ServeFile(const std::string& path);

/// Each field is text, which the page escapes.
struct SignInPage {
  int status = 200;  // from 400 on, `message` is a refusal
  std::string title;
  std::string message = {};
  std::string sign_in_url;
};
HttpAnswer Render(const SignInPage& page);

/// REQUIRES: `url` holds no line break.
HttpAnswer RedirectTo(const std::string& url);

}  // namespace jangada::server::console
