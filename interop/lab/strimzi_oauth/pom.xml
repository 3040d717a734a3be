<?xml version="1.0" encoding="UTF-8"?>
<!-- Strimzi's OAuth library: the handlers for Apache Kafka's brokers, and the one for Java clients. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ottla</groupId>
  <artifactId>interop-strimzi</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties>
    <strimzi.version>0.18.1</strimzi.version>
  </properties>
  <dependencies>
    <dependency>
      <groupId>io.strimzi</groupId>
      <artifactId>kafka-oauth-server</artifactId>
      <version>${strimzi.version}</version>
    </dependency>
    <dependency>
      <groupId>io.strimzi</groupId>
      <artifactId>kafka-oauth-server-plain</artifactId>
      <version>${strimzi.version}</version>
    </dependency>
    <dependency>
      <groupId>io.strimzi</groupId>
      <artifactId>kafka-oauth-client</artifactId>
      <version>${strimzi.version}</version>
    </dependency>
  </dependencies>
</project>
