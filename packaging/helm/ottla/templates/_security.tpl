{{/* `networkPolicy` and `scram` are missing after `helm upgrade --reuse-values` from a chart without them. */}}

{{/*
"true" if the release has a NetworkPolicy. Policies add up, so one that admitted clients unasked would open ports that the
namespace has closed, and one that admitted none would lock the clients out. With `auto`, a release that needs a policy
therefore fails until its owner has named the clients.
*/}}
{{- define "ottla.hasNetworkPolicy" -}}
{{- $policy := .Values.networkPolicy | default dict -}}
{{- $enabled := dig "enabled" "auto" $policy -}}
{{- $choice := "List your clients in networkPolicy.clientPeers, or set networkPolicy.enabled to true if policies of your own admit them, or to false" -}}
{{- if kindIs "bool" $enabled -}}
{{- $enabled -}}
{{- else if $policy.clientPeers -}}
true
{{- else if $policy.innerPeers -}}
{{- fail (printf "With only networkPolicy.innerPeers, the NetworkPolicy admits no clients. %s" $choice) -}}
{{- else if .Release.IsUpgrade -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-controller" (include "ottla.name" .)) -}}
{{- if eq "true" (dig "metadata" "annotations" "ottla/network-policy" "false" $installed) -}}
{{- fail (printf "The release has a NetworkPolicy, but the values name no clients for it. %s" $choice) -}}
{{- end -}}
false
{{- else -}}
{{- $open := include "ottla.listenersWithoutLogin" . | splitList " " -}}
{{- if and (not (has "CLIENT" $open)) (or (has "INTERNAL" $open) (has "CONTROLLER" $open)) -}}
{{- fail (printf "Clients must log in, but the listeners INTERNAL and CONTROLLER need a login too, or a NetworkPolicy that closes them. %s" $choice) -}}
{{- end -}}
false
{{- end -}}
{{- end -}}

{{/* The protocol of each listener, as JSON. */}}
{{- define "ottla.protocols" -}}
{{- $settings := include "ottla.givenSettings" . | fromJson -}}
{{- $map := dig "listener.security.protocol.map" "CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT" $settings -}}
{{- $protocols := dict -}}
{{- range regexReplaceAll "\\s" $map "" | upper | splitList "," -}}
{{- $_ := set $protocols (splitList ":" . | first) (splitList ":" . | last) -}}
{{- end -}}
{{- toJson $protocols -}}
{{- end -}}

{{/* The names of the listeners that may admit anonymous clients, separated by spaces. */}}
{{- define "ottla.listenersWithoutLogin" -}}
{{- $settings := include "ottla.givenSettings" . | fromJson -}}
{{- $protocols := include "ottla.protocols" . | fromJson -}}
{{- range $name := concat (list "CLIENT" "INTERNAL" "CONTROLLER") (keys $protocols) | uniq -}}
{{- $protocol := get $protocols $name -}}
{{- $clientAuth := dig (printf "listener.name.%s.ssl.client.auth" (lower $name)) (get $settings "ssl.client.auth") $settings -}}
{{- if not (or (hasPrefix "SASL_" $protocol) (and (eq $protocol "SSL") (eq "required" ($clientAuth | trim | lower)))) }}{{ $name }} {{ end -}}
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
{{- $protocols := include "ottla.protocols" . | fromJson -}}
{{- $open := include "ottla.listenersWithoutLogin" . | splitList " " -}}
{{- $names := list "CLIENT" "INTERNAL" "CONTROLLER" -}}
{{- if (.Values.external).type }}{{ $names = append $names "EXTERNAL" }}{{ end -}}
{{- range regexFindAll "[\\w-]+://" (get $settings "listeners" | upper) -1 -}}
{{- $names = append $names (trimSuffix "://" .) | uniq -}}
{{- end -}}
{{- range $name := $names -}}
{{- $protocol := get $protocols $name -}}
{{- $isOutside := or (eq $name "EXTERNAL") (and (eq $name "CLIENT") (eq "true" (include "ottla.publishesService" $))) -}}
{{- $who := ternary "everyone who reaches it" "every pod that reaches it" $isOutside -}}
{{- if and (has $name (list "INTERNAL" "CONTROLLER")) (eq "true" (include "ottla.hasNetworkPolicy" $)) -}}
{{- $who = "unless the network plugin enforces the NetworkPolicy, every pod" -}}
{{- end -}}
{{- if eq $protocol "PLAINTEXT" }}
WARNING: The listener {{ $name }} has no login and no encryption: {{ $who }} acts as User:ANONYMOUS.
{{- else if and (eq $protocol "SSL") (has $name $open) }}
WARNING: The listener {{ $name }} has no login, because ssl.client.auth is not "required": {{ $who }} acts as User:ANONYMOUS.
{{- else if eq $protocol "SASL_PLAINTEXT" }}
The listener {{ $name }} has no encryption.
{{- else if not (has $protocol (list "SSL" "SASL_SSL")) }}
WARNING: The listener {{ $name }} may have no login: the chart finds no protocol for it in listener.security.protocol.map.
{{- end -}}
{{- end -}}
{{- end -}}
