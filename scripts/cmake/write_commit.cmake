# Writes the source file that names the commit of a build: cmake -DROOT=CHECKOUT -DOUTPUT=FILE -P write_commit.cmake
# It runs in every build, and leaves the file untouched while the commit is the same.

# `git archive` fills this in (.gitattributes).
set(commit "$Format:%H$")
if(commit MATCHES "^[0-9a-f]+$")
  string(SUBSTRING ${commit} 0 7 commit)
else()
  set(commit "")
  if(EXISTS ${ROOT}/.git)  # else git would name the commit of a repository around this tree
    execute_process(COMMAND git -C ${ROOT} describe --always --abbrev=7 --dirty --exclude=*
      OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  endif()
endif()
if(commit STREQUAL "")
  set(commit unknown)
endif()

file(CONFIGURE OUTPUT ${OUTPUT} CONTENT [[
#include "base/version.h"

std::string_view jangada::Commit() { return "@commit@"; }
]] @ONLY)
