version: v2
plugins:
  - local: .tools/protoc-gen-go
    out: .
    opt: module=github.com/coordsvc/coordsvc
  - local: .tools/protoc-gen-go-grpc
    out: .
    opt: module=github.com/coordsvc/coordsvc
  - local: .tools/protoc-gen-grpc-gateway
    out: internal/gateway
    opt:
      - paths=source_relative
      - standalone=true # a package of its own, so that Go clients don't compile the gateway
      - grpc_api_configuration=api/proto/coordsvc/v1/http.yaml
  - local: .tools/protoc-gen-openapiv2
    out: api/openapi/generated # emptied first: nothing by hand may be in it
    opt:
      - grpc_api_configuration=api/proto/coordsvc/v1/http.yaml
      - openapi_configuration=api/proto/coordsvc/v1/openapi.yaml
      - allow_merge=true
      - merge_file_name=coordsvc
