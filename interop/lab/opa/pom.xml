<?xml version="1.0" encoding="UTF-8"?>
<!-- The OPA authorizer for Apache Kafka. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ottla</groupId>
  <artifactId>interop-opa</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.openpolicyagent.kafka</groupId>
      <artifactId>opa-authorizer</artifactId>
      <version>1.5.1</version>
    </dependency>
    <!-- The plugin needs this module in the version of Apache Kafka's Jackson. -->
    <dependency>
      <groupId>com.fasterxml.jackson.module</groupId>
      <artifactId>jackson-module-scala_2.13</artifactId>
      <version>2.21.2</version>
    </dependency>
  </dependencies>
</project>
