name: Toolchains
description: Install Rust and Node.js, with which Spanhouse is built.
runs:
  using: composite
  steps:
  - uses: dtolnay/rust-toolchain@stable
    with:
      components: clippy, rustfmt
  - uses: actions/setup-node@v6
    with:
      node-version-file: ui/package.json
