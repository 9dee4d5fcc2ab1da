{{- /*
Refuse values that the schema cannot check because they depend on each other. The message lists all errors, each with the path of
the value and the reason. The chart also refuses everything that the service would refuse when it starts, except some contradictions in `config.clusters`.
*/ -}}
{{- $m := list -}}
{{- range tuple "brokers" "listeners" "inlineSecrets" "secretFiles" "serverTLS" "auth" "clusters" "kerberos" "tunnels" "loginTexts" "texts" "limits" "image" "resources" "availability" "exposure" "metrics" "extras" -}}
{{- range include (printf "coordsvc.check.%s" .) $ | splitList "\n" -}}
{{- $m = append $m (trim .) -}}
{{- end -}}
{{- end -}}
{{- with compact $m | uniq -}}
{{- fail (printf "\n\ninvalid values for the coordsvc chart:\n  - %s\n" (join "\n  - " .)) -}}
{{- end -}}
