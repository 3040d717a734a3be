{{/* The bytes of a quantity such as 1.5Gi. */}}
{{- define "ottla.bytes" -}}
{{- $bytes := regexFind "^[0-9.]+" . | float64 -}}
{{- range until (dig (regexFind "[kKMGTP]" . | upper) 0 (dict "K" 1 "M" 2 "G" 3 "T" 4 "P" 5)) -}}
{{- $bytes = mulf $bytes (ternary 1024 1000 (hasSuffix "i" $)) -}}
{{- end -}}
{{- divf $bytes (ternary 1000 1 (hasSuffix "m" .)) | int64 -}}
{{- end -}}

{{/* The size in a StatefulSet's claim template, which cannot change. The updater grows the claims. Takes the root and the role. */}}
{{- define "ottla.initialSize" -}}
{{- $root := first . -}}
{{- $persistence := (get $root.Values (last .)).persistence -}}
{{- $installed := lookup "apps/v1" "StatefulSet" $root.Release.Namespace (printf "%s-%s" (include "ottla.name" $root) (last .)) -}}
{{- $size := $persistence.size -}}
{{- range dig "spec" "volumeClaimTemplates" list $installed }}{{ $size = .spec.resources.requests.storage }}{{ end -}}
{{- $size = $persistence.initialSize | default $size -}}
{{- if lt (include "ottla.bytes" $persistence.size | int64) (include "ottla.bytes" $size | int64) -}}
{{- fail (printf "%s.persistence.size must be at least %s, because volumes cannot shrink" (last .) $size) -}}
{{- end -}}
{{- $size -}}
{{- end -}}
