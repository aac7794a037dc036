schema: ${MEMQL_URL:http://127.0.0.1:8484}/graphql/app
documents: operations.graphql
importExtension: .js
generates:
  generated/:
    preset: client
    presetConfig:
      fragmentMasking: false
    config:
      useTypeImports: true
      enumsAsTypes: true
      scalars: { Date: string, DateTime: string, Position: number }
