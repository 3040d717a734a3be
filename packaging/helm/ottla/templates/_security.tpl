{{/* `networkPolicy` and `scram` are missing after `helm upgrade --reuse-values` from a chart without them. */}}

{{/*
"true" if the release has a NetworkPolicy. With `auto`, an upgrade keeps what the release has, because its clients may
use the inner ports, or a policy of the operator may close ports that this one would open.
*/}}
{{- define "ottla.hasNetworkPolicy" -}}
{{- $enabled := dig "enabled" "auto" (.Values.networkPolicy | default dict) -}}
{{- if kindIs "bool" $enabled -}}
{{- $enabled -}}
{{- else if .Release.IsUpgrade -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-controller" (include "ottla.name" .)) -}}
{{- $hasPeers := or (dig "clientPeers" list (.Values.networkPolicy | default dict)) (dig "innerPeers" list (.Values.networkPolicy | default dict)) -}}
{{- or (not (empty $hasPeers)) (dig "metadata" "annotations" "ottla/network-policy" "false" $installed) -}}
{{- else -}}
true
{{- end -}}
{{- end -}}

{{/* The name of the Secret with the first SCRAM user, if there is one. */}}
{{- define "ottla.scramSecret" -}}
{{- include "ottla.text" (list "scram.existingSecret" (dig "existingSecret" "" (.Values.scram | default dict))) -}}
{{- end -}}

{{/* Not empty if the Service of the listener CLIENT can be reached from outside Kubernetes. */}}
{{- define "ottla.publishesService" -}}
{{- if ne "ClusterIP" ((.Values.service).type | default "ClusterIP") }}true{{ end -}}
{{- end -}}

{{/* A line for each listener that has no login or no encryption. */}}
{{- define "ottla.listenerWarnings" -}}
{{- $settings := include "ottla.givenSettings" . | fromJson -}}
{{- $map := dig "listener.security.protocol.map" "CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT" $settings -}}
{{- $protocols := dict -}}
{{- range regexReplaceAll "\\s" $map "" | upper | splitList "," -}}
{{- $_ := set $protocols (splitList ":" . | first) (splitList ":" . | last) -}}
{{- end -}}
{{- $names := list "CLIENT" "INTERNAL" "CONTROLLER" -}}
{{- if (.Values.external).type }}{{ $names = append $names "EXTERNAL" }}{{ end -}}
{{- range regexFindAll "[\\w-]+://" (get $settings "listeners" | upper) -1 -}}
{{- $names = append $names (trimSuffix "://" .) | uniq -}}
{{- end -}}
{{- range $name := $names -}}
{{- $protocol := get $protocols $name -}}
{{- $clientAuth := dig (printf "listener.name.%s.ssl.client.auth" (lower $name)) (get $settings "ssl.client.auth") $settings -}}
{{- $isOutside := or (eq $name "EXTERNAL") (and (eq $name "CLIENT") (eq "true" (include "ottla.publishesService" $))) -}}
{{- $who := ternary "everyone who reaches it" "every pod that reaches it" $isOutside -}}
{{- if and (has $name (list "INTERNAL" "CONTROLLER")) (eq "true" (include "ottla.hasNetworkPolicy" $)) -}}
{{- $who = "unless the network plugin enforces the NetworkPolicy, every pod" -}}
{{- end -}}
{{- if eq $protocol "PLAINTEXT" }}
WARNING: The listener {{ $name }} has no login and no encryption: {{ $who }} acts as User:ANONYMOUS.
{{- else if and (eq $protocol "SSL") (ne "required" ($clientAuth | trim | lower)) }}
WARNING: The listener {{ $name }} has no login, because ssl.client.auth is not "required": {{ $who }} acts as User:ANONYMOUS.
{{- else if eq $protocol "SASL_PLAINTEXT" }}
The listener {{ $name }} has no encryption.
{{- else if not (has $protocol (list "SSL" "SASL_SSL")) }}
WARNING: The listener {{ $name }} may have no login: the chart finds no protocol for it in listener.security.protocol.map.
{{- end -}}
{{- end -}}
{{- end -}}
