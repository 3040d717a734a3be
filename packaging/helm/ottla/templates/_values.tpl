{{/*
Helm parses values before the chart sees them: `on` becomes true, and each number in a file a 64-bit float. These
templates turn them back into text, or fail where the text may be lost. They take a list of a name and its value.
*/}}

{{/* A value that must be exactly as typed. `1.10`, `010` and `yes` arrive as 1.1, 8 and true; `--set` keeps integers. */}}
{{- define "ottla.text" -}}
{{- $value := last . -}}
{{- if or (kindIs "string" $value) (kindIs "int64" $value) -}}
{{- $value -}}
{{- else if not (kindIs "invalid" $value) -}}
{{- fail (printf "%s must be text, but YAML reads it as another type. Put it in quotes, or use --set-string" (first .)) -}}
{{- end -}}
{{- end -}}

{{/* A map whose values must be text, as YAML. */}}
{{- define "ottla.textMap" -}}
{{- $texts := dict -}}
{{- range $key, $value := last . -}}
{{- $_ := set $texts $key (include "ottla.text" (list (printf "%s.%s" (first $) $key) $value)) -}}
{{- end -}}
{{- toYaml $texts -}}
{{- end -}}

{{/* The value of a key in `config`. A list is joined with the separator of that key. */}}
{{- define "ottla.setting" -}}
{{- $key := first . -}}
{{- $value := last . -}}
{{- if kindIs "slice" $value -}}
{{- $items := list -}}
{{- range $value }}{{ $items = append $items (include "ottla.setting" (list $key .)) }}{{ end -}}
{{- join (ternary ";" "," (eq $key "super.users")) $items -}}
{{- else if kindIs "map" $value -}}
{{- fail (printf "config.%s is a map. Write each key with its dots (\\. in --set), and put a value with braces or \": \" in quotes" $key) -}}
{{- else if kindIs "invalid" $value -}}
{{- fail (printf "config.%s has no value. Remove it, or write two quotes for an empty one" $key) -}}
{{- else if and (regexMatch "(password|secret|secret.key|rack)$" $key) (not (regexMatch "^-?[0-9]+$" (toJson $value))) -}}
{{- include "ottla.text" (list (printf "config.%s" $key) $value) -}}
{{- else if kindIs "float64" $value -}}
{{- if or (ge $value 9007199254740992.0) (le $value -9007199254740992.0) -}}
{{- fail (printf "config.%s is too large for Helm, which rounds it. Put it in quotes, such as \"9223372036854775807\"" $key) -}}
{{- end -}}
{{- /* toJson prints large numbers without an exponent. */ -}}
{{- toJson $value -}}
{{- else -}}
{{- $value -}}
{{- end -}}
{{- end -}}

{{- define "ottla.consoleMode" -}}
{{- $mode := .Values.console.mode -}}
{{- if kindIs "bool" $mode }}{{ ternary "on" "off" $mode }}{{ else }}{{ $mode }}{{ end -}}
{{- end -}}

{{/* A text as the value of a line in a properties file, in printable ASCII. */}}
{{- define "ottla.escape" -}}
{{- $text := . | replace "\\" "\\\\" | replace "\n" "\\n" | replace "\r" "\\r" -}}
{{- range regexFindAll "[^ -~]" $text -1 | uniq -}}
{{- $code := int (index . 0) -}}
{{- if gt (len .) 1 }}{{ $code = printf "%+q" . | regexFind "[0-9a-f]+" | printf "0x%s" | int }}{{ end -}}
{{- $escape := printf "\\u%04x" $code -}}
{{- if ge $code 0x10000 -}}
{{- $escape = printf "\\u%04x\\u%04x" (add 0xd800 (div (sub $code 0x10000) 1024)) (add 0xdc00 (mod $code 1024)) -}}
{{- end -}}
{{- $text = replace . $escape $text -}}
{{- end -}}
{{- $text -}}
{{- end -}}

{{/* The key that the variable with this name sets. Empty if it is no setting. */}}
{{- define "ottla.keyOfVariable" -}}
{{- $others := "_OPTS$|_CREDENTIALS$|^KAFKA_(LOG4J_.*|TOOLS_.*|JMX_.*|CLASSPATH|DEBUG|HOME|(KRAFT_)?CLUSTER_ID)$" -}}
{{- if and (hasPrefix "KAFKA_" .) (not (regexMatch $others .)) -}}
{{- regexReplaceAll "^KAFKA_(CFG_)?" . "" | lower | replace "_" "." | replace "..." "-" | replace ".." "_" -}}
{{- end -}}
{{- end -}}

{{/* `extraEnvVars` as YAML. The server reads settings in variables as lines of a properties file, so they are escaped. */}}
{{- define "ottla.extraEnvVars" -}}
{{- $variables := deepCopy .Values.extraEnvVars -}}
{{- range $variables -}}
{{- if hasKey . "value" -}}
{{- $text := include "ottla.text" (list (printf "The value of %s in extraEnvVars" .name) .value) -}}
{{- if include "ottla.keyOfVariable" (toString .name) }}{{ $text = include "ottla.escape" $text }}{{ end -}}
{{- $_ := set . "value" $text -}}
{{- end -}}
{{- end -}}
{{- toYaml $variables -}}
{{- end -}}

{{/* The settings of `config` and `extraEnvVars`, as JSON. One from `valueFrom` has the value "?". */}}
{{- define "ottla.givenSettings" -}}
{{- $settings := dict -}}
{{- range $key, $value := .Values.config -}}
{{- $_ := set $settings $key (include "ottla.setting" (list $key $value)) -}}
{{- end -}}
{{- range $variable := .Values.extraEnvVars -}}
{{- with include "ottla.keyOfVariable" (toString $variable.name) -}}
{{- $_ := set $settings . (ternary "?" (get $variable "value" | toString) (hasKey $variable "valueFrom")) -}}
{{- end -}}
{{- end -}}
{{- toJson $settings -}}
{{- end -}}
