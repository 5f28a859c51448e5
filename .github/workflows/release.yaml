# This workflow has never run. Only actionlint and yamllint have checked it.
# It keeps the wheels and images as artifacts of the run, and publishes nothing.
name: Release

on:
  push:
    tags: [v*]

permissions:
  contents: read

jobs:
  wheels:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
    - uses: actions/checkout@v5
    - name: Check that the tag has the version of the project
      run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" pyproject.toml
    - uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    - uses: ./.github/actions/toolchains
    - run: make wheel
    - run: rm -f dist/spanhouse_native-*  # the next job builds it for older C libraries too
    - uses: actions/upload-artifact@v5
      with:
        name: wheels
        path: dist
        if-no-files-found: error

  native:
    needs: wheels
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
    - uses: actions/checkout@v5
    - uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    - uses: PyO3/maturin-action@v1
      with:
        args: --release --manifest-path native/Cargo.toml --out dist
        manylinux: auto
    - run: python -m pip install --no-index dist/*.whl
    - run: python -c "import spanhouse_native"
    - uses: actions/upload-artifact@v5
      with:
        name: native-${{ runner.os }}-${{ runner.arch }}
        path: dist

  image:
    needs: wheels
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
    - uses: actions/checkout@v5
    - run: |
        image="spanhouse:${GITHUB_REF_NAME#v}"
        docker build --file deploy/Containerfile --tag "$image" .
        docker run --rm "$image" --version
        docker save --output spanhouse.tar "$image"
    - uses: actions/upload-artifact@v5
      with:
        name: image-${{ runner.arch }}
        path: spanhouse.tar
