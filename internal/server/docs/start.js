// Swagger UI for the OpenAPI document of this server. A proxy may add a path prefix to
// /docs, and calls need the same prefix.
const prefix = window.location.pathname.replace(/\/docs$/, "");

// The lookups come first, and FindCoordinators before GetCoordinator.
const rank = (route) => ["/v1/coordinators/{keyType}/{key}", "/v1/coordinator", "/v1/coordinators:find", "/v1/coordinators"].indexOf(route.get("path"));

fetch("openapi.json").then((response) => response.json()).then((spec) => {
  window.ui = SwaggerUIBundle({
    spec: { ...spec, basePath: prefix || "/" },
    dom_id: "#ui",
    deepLinking: true,
    displayRequestDuration: true,
    operationsSorter: (a, b) => rank(b) - rank(a),
    tryItOutEnabled: true,
    validatorUrl: null,
  });
});
