"""The scenario certificates: generated chains and host names, judged by the JDK and by Ottla."""
