# The scripts that run simulations source this file first. It ends them successfully on other systems.
if [ "$(uname -s)" != Linux ]; then
  echo "$0: skipped, because the simulations run only on Linux"
  exit 0
fi
