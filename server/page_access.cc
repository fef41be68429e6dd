#include "server/page_access.h"

#include "api/access/access_denied.h"
#include "server/store/access/access_control.h"

namespace orrery {
namespace {

constexpr int kHttpUnauthorized = 401;
constexpr int kHttpForbidden = 403;
constexpr int kHttpUnavailable = 503;

HttpResponse PageRefusal(const Status& why, int denial) {
  return {.status = IsAccessDenied(why) ? denial : kHttpUnavailable, .body = std::string(why.message()) + "\n"};
}

/// An audited page takes at most a number of seconds. Any other query may hold a token that was meant for a proxy.
std::string DescribeQuery(ByteView query) {
  constexpr std::string_view kSeconds = "seconds=";
  const bool is_known =
      query.starts_with(kSeconds) && query.find_first_not_of("0123456789", kSeconds.size()) == ByteView::npos;
  return is_known || query.empty() ? std::string(query) : "(redacted)";
}

}  // namespace

HttpResponse GuardPage(AccessControl* access, const HttpRequest& request, FunctionRef<HttpResponse()> page) {
  if (access == nullptr) return page();
  const MethodRule* rule = RuleOfPage(request.path);
  if (rule != nullptr && rule->needs == Needs::kNothing) return page();
  Principal principal = PrincipalOf(request.certificate);
  if (request.login) {
    Result<Principal> proved = access->LogIn(request.login->user, request.login->password, request.peer);
    if (!proved.ok()) return PageRefusal(proved.status(), kHttpUnauthorized);
    principal = std::move(proved).value();
  } else if (request.certificate == nullptr) {
    const Status why = AccessDenied("this page needs a user name and password, or a certificate that names a user");
    access->AuditRefusal(Printable(request.path), why);
    return PageRefusal(why, kHttpUnauthorized);
  }
  const auto describe = [](ByteView query) { return DescribeQuery(query); };
  const Status allowed = access->CheckCall(principal, rule, request.path, request.query, describe);
  if (!allowed.ok()) return PageRefusal(allowed, kHttpForbidden);
  std::optional<Permit> permit = access->PermitFor(principal, *rule);
  HttpResponse response = page();
  const Status confirmed = permit ? access->CheckAnswer(*permit, *rule, request.path) : Status::Ok();
  return confirmed.ok() ? std::move(response) : PageRefusal(confirmed, kHttpForbidden);
}

}  // namespace orrery
