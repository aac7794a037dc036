# Publish the version that a tag names. docs/internals/releasing.md lists what a maintainer must set up first.
# The jobs that may publish packages only download what other jobs have built, so no build tool runs with their rights.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions: {}

jobs:
  version:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: .ci/check-version "$GITHUB_REF_NAME"

  checks:
    needs: version
    permissions:
      contents: read
    uses: ./.github/workflows/ci.yml
    with:
      options: --full

  build-packages:
    needs: version
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Build the Python packages
        run: |
          python -m pip install build twine
          python -m build --outdir dist/server .
          python -m build --outdir dist/client clients/python
          python -m twine check --strict dist/server/* dist/client/*
      - name: Build the npm package
        working-directory: clients/typescript
        # npm accepts a trusted publisher only for a package that names its repository.
        run: |
          npm pkg set repository.type=git repository.directory=clients/typescript \
            "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
          npm ci --ignore-scripts --no-audit --no-fund
          mkdir -p ../../dist/npm
          npm pack --pack-destination ../../dist/npm
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: dist
          if-no-files-found: error

  build-manual:
    needs: version
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/configure-pages@v5
        id: pages
      - run: ./run docs build
        env:
          MANUAL_URL: ${{ steps.pages.outputs.base_url }}/
      - uses: actions/upload-pages-artifact@v3
        with:
          path: .site/html
          # A maintainer may have to approve the publication first.
          retention-days: 30

  # This comes first, because an image can be replaced if a later job fails, and a version on PyPI or npm can't.
  publish-image:
    needs: [checks, build-packages, build-manual]
    runs-on: ubuntu-latest
    timeout-minutes: 45
    environment: image
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Build the image
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}
          docker build --file deploy/Dockerfile --tag "$image" \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          docker run --rm "$image" --version
          echo "IMAGE=$image" >>"$GITHUB_ENV"
      - name: Push the image
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          docker push "$IMAGE"
        env:
          TOKEN: ${{ github.token }}

  publish-pypi:
    needs: publish-image
    strategy:
      fail-fast: false
      matrix:
        package: [server, client]
    runs-on: ubuntu-latest
    timeout-minutes: 10
    environment: pypi-${{ matrix.package }}
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: packages
          path: dist
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          packages-dir: dist/${{ matrix.package }}

  publish-npm:
    needs: publish-image
    runs-on: ubuntu-latest
    timeout-minutes: 10
    environment: npm
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: packages
          path: dist
      # Trusted publishing needs npm 11.5.1 or later, which comes with this version.
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      # The trusted publisher must have "Allow npm publish". By default it may only stage, and this gets status 403.
      - run: npm publish ./dist/npm/*.tgz --access public

  publish-manual:
    needs: publish-image
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    permissions:
      id-token: write
      pages: write
    steps:
      - uses: actions/deploy-pages@v4
        id: pages
