// Swagger UI for the OpenAPI document of this server. A proxy may add a path prefix to
// /docs, and calls need the same prefix.
const prefix = window.location.pathname.replace(/\/docs$/, "");

// The lookups come first, and FindCoordinators before GetCoordinator.
const rank = (route) => ["/v1/coordinators/{keyType}/{key}", "/v1/coordinator", "/v1/coordinators:find", "/v1/coordinators"].indexOf(route.get("path"));

// OpenAPI 2 has no bearer tokens, so Swagger UI sends the header as it was typed. Add the scheme to a bare token.
function addBearer(request) {
  const typed = request.headers.Authorization?.trim();
  if (typed) request.headers.Authorization = typed.includes(" ") ? typed : `Bearer ${typed}`;
  return request;
}

fetch("openapi.json").then((response) => response.json()).then((spec) => {
  spec.securityDefinitions.bearer.description = "Your token, if this installation requires one.";
  window.ui = SwaggerUIBundle({
    spec: { ...spec, basePath: prefix || "/" },
    dom_id: "#ui",
    deepLinking: true,
    displayRequestDuration: true,
    operationsSorter: (a, b) => rank(b) - rank(a),
    requestInterceptor: addBearer,
    tryItOutEnabled: true,
    validatorUrl: null,
  });
});
