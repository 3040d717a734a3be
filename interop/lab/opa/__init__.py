"""The scenario opa: the OPA authorizer with the real Open Policy Agent."""
