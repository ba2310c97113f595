"""ci/package and ci/release: the archive, the deb, the images, the Helm chart, the wheels and the npm packages."""
