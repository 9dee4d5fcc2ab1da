"""What an OpenAPI 2.0 document cannot say of this API, so that schemathesis does not
report it: the rest of what it finds is a defect.

Three checks are replaced by the same checks (described_...), which pass over a few
cases, each for one reason:

- described_negative_data_rejection, "what breaks the schema must be refused":
  JSON of protobuf is wider than its schema. A key type may also be given by its number
  or in lower case, and null stands for a field that is not set. The schema could list
  neither all spellings nor null.
- described_positive_data_acceptance, "what fits the schema must be accepted":
  the form of a key depends on another field. A key of type SHARE is
  groupId:topicId:partition; random text is refused, and is meant to be. A cluster,
  a broker and a partition must exist, a page token must come from a response, and the document
  cannot limit a number in a query (pageSize), or the entries of a list (ignoreTopics, states).
  The pattern of timeout allows every spelling of a unit, and so also units that don't exist.
- described_not_a_server_error, "no answer is 5xx":
  a call may give a timeout, of microseconds too. 504 is what it asked for then.
"""

import schemathesis
from schemathesis.checks import not_a_server_error
from schemathesis.specs.openapi.checks import negative_data_rejection, positive_data_acceptance

NAMES = ("GROUP", "TRANSACTION", "SHARE", "KEY_TYPE_UNSPECIFIED")


def as_dict(values):
    values = dict(values) if hasattr(values, "items") else values
    return values if isinstance(values, dict) else {}


def key_types(case):
    for part in (case.body, case.query, case.path_parameters):
        values = as_dict(part)
        for name in ("keyType", "key_type"):
            if name in values:
                yield values[name]


def is_wider_than_its_schema(case, _):
    if None in as_dict(case.body).values():
        return True
    for value in key_types(case):
        if isinstance(value, str):
            by_number, by_name = value.lstrip("-+").isdigit(), value.upper() in NAMES
            if by_number or (by_name and value not in NAMES):
                return True
        elif isinstance(value, int) and not isinstance(value, bool):
            return True
    return False


def depends_on_more_than_its_schema(case, response):
    filter_errors = ("no running broker has the id", "is not running", "has no partition")
    if case.operation.path == "/v1/keys" and any(text in response.text for text in filter_errors):
        return True
    if case.operation.path == "/v1/partitions" and "can't find broker" in response.text:
        return True
    if response.status_code == 400 and "write a number with a unit" in response.text:
        return True
    query = as_dict(case.query)
    if query.get("cluster") or as_dict(case.body).get("cluster"):
        return True
    if any(name in query for name in ("pageSize", "pageToken", "ignoreTopics", "states")):
        return True
    return "SHARE" in key_types(case) or case.operation.path.endswith(":okToStop")


def asked_for_a_timeout(case, response):
    return response.status_code == 504 and any("timeout" in as_dict(part) for part in (case.body, case.query))


def passing_over(check, undescribed):
    def described(ctx, response, case):
        if undescribed(case, response):
            return None
        return check(ctx, response, case)

    described.__name__ = "described_" + check.__name__
    return described


schemathesis.check(passing_over(negative_data_rejection, is_wider_than_its_schema))
schemathesis.check(passing_over(positive_data_acceptance, depends_on_more_than_its_schema))
schemathesis.check(passing_over(not_a_server_error, asked_for_a_timeout))
