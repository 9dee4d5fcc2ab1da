{{- /*
Refuse values that the schema cannot check because they depend on each other. The message lists all errors, each with the path of
the value and the reason. These checks catch common mistakes, so the service may still refuse a setting when it starts.
*/ -}}
{{- $m := list -}}
{{- range tuple "clusters" "listeners" "secretFiles" "serverTLS" "auth" "strangers" "kerberos" "texts" "limits" "image" "resources" "availability" "exposure" "metrics" "extras" -}}
{{- range include (printf "coordsvc.check.%s" .) $ | splitList "\n" -}}
{{- $m = append $m (trim .) -}}
{{- end -}}
{{- end -}}
{{- with compact $m | uniq -}}
{{- fail (printf "\n\ninvalid values for the coordsvc chart:\n  - %s\n" (join "\n  - " .)) -}}
{{- end -}}
