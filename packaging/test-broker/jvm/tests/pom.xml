<?xml version="1.0" encoding="UTF-8"?>
<!-- The libraries of lint.sh and of the benchmark: those of the Spring example, which include JUnit and Apache Kafka's broker. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>org.springframework.boot</groupId>
    <artifactId>spring-boot-starter-parent</artifactId>
    <version>4.2.1</version>
    <relativePath/>
  </parent>
  <groupId>ottla</groupId>
  <artifactId>test-broker-libraries</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-starter-kafka-test</artifactId>
    </dependency>
  </dependencies>
</project>
