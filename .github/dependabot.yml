version: 2

# There is no dotnet-sdk entry: global.json sets the minimum SDK version and already rolls forward to newer ones.
# Raising the minimum would reject the SDKs that Linux distributions ship.
updates:
  - package-ecosystem: nuget
    directory: / # Directory.Packages.props holds all package versions.
    schedule:
      interval: weekly
    groups:
      nuget-minor-and-patch:
        patterns: ["*"]
        update-types: [minor, patch]
    # The major version of these packages follows the .NET version. Update them with the target framework.
    ignore:
      - dependency-name: Microsoft.Extensions.*
        update-types: ["version-update:semver-major"]
      - dependency-name: Serilog.*.Hosting
        update-types: ["version-update:semver-major"]

  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    groups:
      npm:
        patterns: ["*"]

  - package-ecosystem: github-actions
    directories: [/, /.github/actions/build]
    schedule:
      interval: weekly
    groups:
      github-actions:
        patterns: ["*"]
