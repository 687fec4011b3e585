name: test

on:
  push:
    branches: [main]
    tags: ['*']
  pull_request:

permissions:
  contents: read

# A package with a known vulnerability fails the restore.
env:
  NuGetAudit: true

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - uses: mamba-org/setup-micromamba@v3
      # It fetches PostgreSQL and the other programs that tests need.
      - run: .ci/run

  first-tier:
    strategy:
      fail-fast: false
      matrix:
        system: [windows-2025, macos-15, ubuntu-24.04-arm]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - run: dotnet test -c Release
      - run: dotnet run --project samples/Demo -c Release --no-build -- kill-one
      - run: dotnet run --project samples/Demo -c Release --no-build -- shards

  # The runner's image has helm, jq, Python and skopeo.
  packages:
    if: github.ref_type == 'tag'
    needs: [test, first-tier]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - run: .github/release build "$RUNNER_TEMP/release"
        env:
          IMAGE_REPOSITORY: ${{ vars.IMAGE_REPOSITORY }}
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: ${{ runner.temp }}/release/packages
          if-no-files-found: error
      - uses: actions/upload-artifact@v7
        with:
          name: image-and-chart
          path: ${{ runner.temp }}/release/orleans-raft-*
          if-no-files-found: error

  # A job of its own, so that the build never sees a secret, and a second attempt pushes the same files.
  publish:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      id-token: write
      attestations: write
    env:
      NUGET_FEED: ${{ vars.NUGET_FEED }}
      IMAGE_REPOSITORY: ${{ vars.IMAGE_REPOSITORY }}
      CHART_REGISTRY: ${{ vars.CHART_REGISTRY }}
      REGISTRY_USER: ${{ vars.REGISTRY_USER }}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - uses: actions/download-artifact@v7
        with:
          name: packages
          path: ${{ runner.temp }}/release/packages
      - uses: actions/download-artifact@v7
        with:
          name: image-and-chart
          path: ${{ runner.temp }}/release
      - id: check
        run: .github/release check "$RUNNER_TEMP/release"
        env:
          NUGET_API_KEY: ${{ secrets.NUGET_API_KEY }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
      - name: Record the provenance of the files
        if: steps.check.outputs.publishes
        uses: actions/attest@v4
        with:
          subject-path: |
            ${{ runner.temp }}/release/packages/*.nupkg
            ${{ runner.temp }}/release/orleans-raft-*
      - id: image
        run: .github/release push-image "$RUNNER_TEMP/release"
        env:
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
      - name: Record the provenance of the image
        if: steps.image.outputs.digest
        uses: actions/attest@v4
        with:
          subject-name: ${{ vars.IMAGE_REPOSITORY }}
          subject-digest: ${{ steps.image.outputs.digest }}
      - id: chart
        run: .github/release push-chart "$RUNNER_TEMP/release"
        env:
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
      - name: Record the provenance of the chart
        if: steps.chart.outputs.digest
        uses: actions/attest@v4
        with:
          subject-name: ${{ vars.CHART_REGISTRY }}/orleans-raft
          subject-digest: ${{ steps.chart.outputs.digest }}
      # A feed never lets a version be replaced, so the packages come last.
      - run: .github/release push-packages "$RUNNER_TEMP/release"
        env:
          NUGET_API_KEY: ${{ secrets.NUGET_API_KEY }}
